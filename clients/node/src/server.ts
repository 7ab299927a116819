// Checks that the server is a Millrace that the package supports.
import { codeOf, ConnectionError } from './errors.js'
import type { Link } from './link.js'

const MIN_LEVEL = 8

/** Throws if the server reports that it is Redis, or at a lower level. A user without INFO is not checked. */
export async function checkServer(link: Link): Promise<void> {
  let info = await readInfo(link, 'server')
  if (info.redis_version && !info.millrace_version) {
    throw new Error('the server is Redis or another server, not Millrace: check the url')
  }
  if (Number(info.millrace_level) < MIN_LEVEL) {
    info = await readInfo(link, 'server', 'persistence') // slower, but shows whether the level is final
  }
  if (info.loading === '1') {
    throw new ConnectionError('the server is still starting', false)
  }
  if (Number(info.millrace_level) < MIN_LEVEL) {
    throw new Error(`the server is at feature level ${info.millrace_level}, but this package needs level ${MIN_LEVEL}: ` +
      'upgrade the server to Millrace 0.8.0 or later, and run millrace cluster upgrade')
  }
}

async function readInfo(link: Link, ...sections: string[]): Promise<Partial<Record<string, string>>> {
  try {
    const text = String(await link.send<Buffer>(['INFO', ...sections]))
    return Object.fromEntries([...text.matchAll(/^(\w+):(.*)$/gm)].map(([, name, value]) => [name, value]))
  } catch (error) {
    if (codeOf(error) !== 'NOPERM') {
      throw error
    }
    return {}
  }
}
