// What a worker reads from XQ.INFO.
import { field } from './resp.js'
import { parseSettings } from './status.js'

/** A group and its stream. Those that do not exist have no settings. */
export interface GroupInfo {
  exists: boolean
  settings: Map<string, Buffer[]>
  /** The field and the pattern of each FILTER. */
  filter: [field: string, pattern: string][]
  /** The group has delivered a job. */
  used: boolean
  consumers: number
  /** The stream has no entry that the group will not deliver, and the reply has no other group. */
  ownsStream: boolean
  streamSettings: Map<string, Buffer[]>
  isTopic: boolean
  /** The field that can order keys: on a topic its KEY, which can be empty, and otherwise `key`. */
  keyField: string
}

/** An empty reply stands for a missing stream. */
export function parseGroupInfo(reply: unknown[], name: string): GroupInfo {
  const groups = (field(reply, 'groups') ?? []) as unknown[][]
  const group = groups.find(group => String(field(group, 'name')) === name) ?? []
  const count = (name: string) => Number(field(group, name) ?? 0)
  const settings = parseSettings(group)
  const isTopic = Boolean(field(reply, 'shards'))
  return {
    exists: group.length > 0,
    settings: new Map(settings),
    filter: settings.filter(([name]) => name === 'FILTER').map(([, [by, pattern]]) => [String(by), String(pattern)]),
    used: count('deliveries') > 0 || count('pending') > 0,
    consumers: count('consumers'),
    ownsStream: groups.length === 1 && count('lag') === field(reply, 'length'),
    streamSettings: new Map(parseSettings(reply)),
    isTopic,
    keyField: isTopic ? String(field(reply, 'key')) : 'key',
  }
}
