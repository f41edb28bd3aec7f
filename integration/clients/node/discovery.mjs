// Service discovery with LEASE and CHANGES: the snippets of docs/guides/SERVICE-DISCOVERY.md.
import { setTimeout as sleep } from 'node:timers/promises'
import Redis from 'ioredis'
import { assert, eventually, main, nodes } from './rig.mjs'

const temporary = (error) =>
  error.name === 'MaxRetriesPerRequestError' || /^(CLUSTERDOWN|UNKNOWN|UNBLOCKED)/.test(error.message)

// Keeps address in the pool until the AbortSignal fires.
async function register (redis, pool, address, signal, ttlMs = 10000) {
  let lease = null
  while (!signal.aborted) {
    let pause = ttlMs / 3
    try {
      if (lease === null) {
        const granted = await redis.call('LEASE', 'GRANT', ttlMs, 'NAME', address)
        await redis.call('LEASE', 'DO', granted, 'SADD', pool, address)
        await redis.call('POOLDECLARE', pool)
        lease = granted
      }
      await redis.call('LEASE', 'RENEW', lease)
    } catch (error) {
      if (error.message.startsWith('NOLEASE')) lease = null // register again
      else if (!temporary(error)) throw error
      pause = 200
    }
    await sleep(pause, null, { signal }).catch(() => {})
  }
  if (lease !== null) await redis.call('LEASE', 'REVOKE', lease)
}

// In a plain set, a member's weight is null unless it is drained.
const isDrained = (weight) => weight !== null && Number(weight.replace('inf', 'Infinity')) <= 0

// Yields the members that may get traffic, at the start and after each change.
// It blocks its connection, so pass redis.duplicate().
async function * follow (redis, pool) {
  let [cursor, members, synced] = ['0', new Set(), false]
  while (true) {
    let events
    try {
      [cursor, events] = await redis.call('CHANGES', 'KEY', pool, 'FROM', cursor, 'BLOCK', 2000)
    } catch (error) {
      if (error.message.startsWith('COMPACTED')) [cursor, members, synced] = ['0', new Set(), false]
      else if (!temporary(error)) throw error
      await sleep(200)
      continue
    }
    for (const [, kind, , member, weight] of events) {
      if (kind === 'synced') synced = true
      else if (kind === 'set' && !isDrained(weight)) members.add(member)
      else if (member === null) members.clear() // del or expire of the whole key
      else members.delete(member)
    }
    if (synced && events.length > 0) yield [...members]
  }
}

// Fails its next calls with the messages in faults.
function faulty (redis) {
  const faults = []
  return { faults, call: (...args) => faults.length > 0 ? Promise.reject(new Error(faults.shift())) : redis.call(...args) }
}

async function discovery () {
  const pool = 'io:web'
  const redis = new Redis(nodes[0])
  const connection = new Redis(nodes[1])
  const [server, watcher] = [faulty(redis), faulty(connection)]
  const states = follow(watcher, pool)
  const next = async () => (await states.next()).value.sort()
  assert.deepEqual(await next(), [])
  const stop = new AbortController()
  server.faults.push('CLUSTERDOWN no leader')
  const registered = register(server, pool, 'a:80', stop.signal, 3000)
  assert.deepEqual(await next(), ['a:80'])
  await eventually('a declared pool', async () => String(await redis.call('POOLSCAN', 0, 'MATCH', pool, 'COUNT', 100000, 'FULL')).includes(pool))
  const address = await redis.call('PICK', pool) // null if no member is in rotation
  assert.equal(address, 'a:80')
  await redis.call('POOLDRAIN', pool, 'a:80')
  assert.deepEqual(await next(), [])
  await redis.call('POOLUNDRAIN', pool, 'a:80')
  assert.deepEqual(await next(), ['a:80'])

  const [, [lease]] = await redis.call('LEASE', 'LIST', 0, 'COUNT', 1000)
  await redis.call('LEASE', 'REVOKE', lease.id ?? lease[1])
  await eventually('a new registration', () => redis.sismember(pool, 'a:80'))
  await redis.sadd(pool, 'b:80')
  watcher.faults.push('CLUSTERDOWN no leader')
  connection.disconnect(true)
  await eventually('resuming', async () => String(await next()) === 'a:80,b:80')

  await redis.srem(pool, 'b:80')
  watcher.faults.push('COMPACTED the cursor is too old')
  assert.deepEqual(await next(), ['a:80'])
  stop.abort()
  await registered
  assert.deepEqual(await next(), [])
}

await main(discovery)
