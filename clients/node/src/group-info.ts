// What workers and typed adds read from XQ.INFO.
import { field } from './resp.js'
import { findGroup, groupsOf, parseSettings } from './status.js'

/** The settings that sort a group's jobs. It can have one of them. */
const SORTS = ['ORDERBY', 'PRIORITYBY', 'FAIRBY']

/** A group and its stream. Those that do not exist have no settings. */
export interface GroupInfo {
  exists: boolean
  settings: Map<string, Buffer[]>
  /** The setting that sorts the jobs, such as `ORDERBY key`. It is empty if there is none. */
  sort: string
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
  const group = findGroup(reply, name) ?? []
  const count = (name: string) => Number(field(group, name) ?? 0)
  const settings = parseSettings(group)
  const isTopic = Boolean(field(reply, 'shards'))
  return {
    exists: group.length > 0,
    settings: new Map(settings),
    sort: settings.find(([name]) => SORTS.includes(name))?.flat().join(' ') ?? '',
    filter: settings.filter(([name]) => name === 'FILTER').map(([, [by, pattern]]) => [String(by), String(pattern)]),
    used: count('deliveries') > 0 || count('pending') > 0,
    consumers: count('consumers'),
    ownsStream: groupsOf(reply).length === 1 && count('lag') === field(reply, 'length'),
    streamSettings: new Map(parseSettings(reply)),
    isTopic,
    keyField: isTopic ? String(field(reply, 'key')) : 'key',
  }
}

/** Completes a sentence about a topic. */
export function describeTopicKey({ keyField }: GroupInfo): string {
  return keyField ? `has the KEY ${keyField}` : 'has no KEY'
}
