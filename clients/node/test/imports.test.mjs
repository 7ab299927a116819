// The package's modules import each other in one direction, also for types.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

const sources = new URL('../src/', import.meta.url)

function importsOf(file) {
  const source = readFileSync(new URL(file, sources), 'utf8')
  return Array.from(source.matchAll(/'\.\/([\w-]+)\.js'/g), ([, name]) => `${name}.ts`)
}

test('the imports have no cycle', () => {
  const checked = new Set()
  const visit = (file, path) => {
    assert.ok(!path.includes(file), `import cycle: ${[...path.slice(path.indexOf(file)), file].join(' -> ')}`)
    if (!checked.has(file)) {
      importsOf(file).forEach(imported => visit(imported, [...path, file]))
      checked.add(file)
    }
  }

  assert.ok(importsOf('index.ts').includes('queue.ts'), 'the imports were not found')
  readdirSync(sources).forEach(file => visit(file, []))
})
