// Clocks and timers come from Node's modules, because the fake timers of Jest replace the globals.
import { performance } from 'node:perf_hooks'
import { clearTimeout, setTimeout } from 'node:timers'

/** Node runs a longer timer at once. Here, a longer timeout than these 24 days means no limit. */
const LONGEST_TIMER = 2 ** 31 - 1

/** Returns a monotonic time in milliseconds. */
export function now(): number {
  return performance.now()
}

/** Waits for a promise, and reports whether it resolved before the timeout and the signal. */
export function within(timeout: number, promise: Promise<unknown>, signal?: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const end = (resolved: boolean) => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', giveUp)
      resolve(resolved)
    }
    const giveUp = () => end(false)
    const timer = timeout > LONGEST_TIMER ? undefined : setTimeout(giveUp, Math.max(Math.ceil(timeout), 0))
    signal?.addEventListener('abort', giveUp)
    promise.then(() => end(true), (error: Error) => {
      reject(error)
      giveUp()
    })
    if (signal?.aborted) {
      giveUp()
    }
  })
}

/** Waits for a time, or until the signal. It never throws. */
export async function pause(duration: number, signal?: AbortSignal): Promise<void> {
  await within(duration, new Promise(() => {}), signal)
}

/** Returns a promise that nothing needs to await, and the functions that settle it. */
export function deferred() {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  promise.catch(() => {})
  return { promise, resolve, reject }
}

/** Returns what is left until a deadline, as a valid timeout. */
export function timeUntil(deadline: number): number {
  return Math.max(Math.ceil(deadline - now()), 1)
}
