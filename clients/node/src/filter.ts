// A worker's own filter. It matches jobs as the server's package internal/state/filter does.
import type { GroupInfo } from './group-info.js'
import type { Job } from './job.js'

type Terms = GroupInfo['filter']

const WILDCARDS = new Map([['*', '[^.]*'], ['>', '.*']])

export class Filter {
  readonly #text: string
  readonly #fields: [name: string, patterns: RegExp][]

  constructor(patterns: Record<string, string | string[]>) {
    const fields = Object.entries(patterns).map(([name, value]) => [name, [value].flat()] as const)
    this.#text = describeFilter(fields.flatMap(([name, patterns]): Terms => patterns.map(pattern => [name, pattern])))
    this.#fields = fields.map(([name, patterns]) => [name, new RegExp(`^(?:${patterns.map(sourceOf).join('|')})$`, 's')])
  }

  /** Reports whether a group has this filter, with its terms in any order. */
  equals(terms: Terms): boolean {
    return describeFilter(terms) === this.#text
  }

  matches({ fields }: Job): boolean {
    return this.#fields.every(([name, patterns]) => Object.hasOwn(fields, name) && patterns.test(fields[name]))
  }

  toString(): string {
    return this.#text
  }
}

export function describeFilter(terms: Terms): string {
  const words = new Set(terms.map(([name, pattern]) => `FILTER ${name} ${pattern}`))
  return [...words].sort().join(' ') || 'no filter'
}

/** Translates a pattern word by word. A backslash makes the next character literal, also a dot. */
function sourceOf(pattern: string): string {
  const words = Array.from(`${pattern}.`.matchAll(/((?:\\.|[^.\\])*)\./gs), ([, word]) => word)
  return words.map(word => WILDCARDS.get(word) ?? RegExp.escape(word.replace(/\\(.)/gs, '$1'))).join('\\.')
}
