// The snippets and patterns of the manual that use the package coordd.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, PermanentError } from '../../../client/node/dist/index.js'
import { addrs, assert, eventually, main } from './rig.mjs'

const NODES = addrs.join()
const db = await connect(NODES)

async function connecting () {
  // doc: connect-js
  const db = await connect(NODES) // NODES is 'a:6379,b:6379,c:6379'
  await db.incr('visits') // applied once, even if a node fails before it replies
  await db.withLock('report', { ttl: 10_000 }, async (lock) => { // renews itself
    await lock.fence('SET', 'report:status', 'running')
  })
  // end
  assert.equal(await db.get('report:status'), 'running')
}

async function locking () {
  const loadRows = async () => ['a', 'b']
  // doc: lock-js
  await db.withLock('export', { ttl: 10_000, wait: 60_000 }, async (lock) => { // HeldError after 60 s
    const rows = await loadRows({ signal: lock.signal })
    await lock.fence('RPUSH', 'export:rows', ...rows) // LostError or FencedError once it is lost
  })
  // end
  assert.deepEqual(await db.lrange('export:rows', 0, -1), ['a', 'b'])
}

async function campaign () {
  const shutdown = new AbortController()
  process.once('SIGTERM', () => shutdown.abort())
  try {
    await db.election('leader', { candidate: 'node-1', ttl: 10_000 }).run(async (term) => {
      while (!shutdown.signal.aborted) {
        await term.fence('SET', 'leader:plan', 'the plan of node-1')
        await sleep(100, null, { signal: term.signal })
      }
    }, { signal: shutdown.signal })
  } catch (error) {
    if (error !== shutdown.signal.reason) throw error
  }
}

async function electing () {
  eventually('a plan', () => db.exists('leader:plan')).then(() => process.kill(process.pid))
  await campaign()
  assert.equal(await db.election('leader').leader(), null)
  await db.withLock('leader', () => Promise.all([campaign(), process.kill(process.pid)])) // as a waiting candidate
}

async function register (serve) {
  const shutdown = new AbortController()
  process.once('SIGTERM', () => shutdown.abort())
  const member = await db.pool('svc:web').register('10.0.0.1:80', { weight: 1, ttl: 10_000 })
  try {
    await serve(shutdown.signal) // returns or throws when the signal aborts
  } catch (error) {
    if (!shutdown.signal.aborted) {
      await member.fail(error)
      throw error
    }
  }
  await member.leave()
}

async function registering () {
  await register(async (signal) => {
    await Promise.all([picking(), viewing()])
    process.kill(process.pid)
    await sleep(600_000, null, { signal }) // throws, as Node's own functions do
  })
  assert.deepEqual(await db.call('PICKINFO', 'svc:web', 'FULL'), [])
  await assert.rejects(register(() => Promise.reject(new RangeError('broken'))), RangeError)
  assert.match(String(await db.call('PICKINFO', 'svc:web', 'FULL')), /state,failed,.*RangeError: broken/)
}

async function picking () {
  const call = async (address) => assert.equal(address, '10.0.0.1:80')
  const pool = db.pool('svc:web')
  await call(await pool.pick()) // weighted round robin; NoMemberError if no member is in rotation
  await call(await pool.pick({ subject: 'user:7' })) // always the same member
  await pool.pickLeast((address) => call(address)) // counts as load until the call ends
}

async function calling () {
  const server = createServer((_, response) => response.end('hello')).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await db.multi().del('svc:web').zadd('svc:web', 1, `127.0.0.1:${port}`, 100, `127.0.0.2:${port}`).exec() // nothing listens at the second
  // doc: call-js
  const hello = (address) => fetch(`http://${address}/hello`, { signal: AbortSignal.timeout(5000) })
  const response = await db.pool('svc:web').call(hello, { idempotent: true })
  // end
  assert.equal(await response.text(), 'hello')
  server.close()
  server.closeAllConnections()
  await db.del('svc:web')
}

async function viewing () {
  const view = await db.pool('svc:web').view()
  await view.waitFor((members) => members.size >= 1)
  console.log(view.members) // Map { '10.0.0.1:80' => 1 }, kept current in the background
  view.close()
}

async function watching () {
  const shutdown = new AbortController()
  const use = (config) => config.has('config:mode') ? shutdown.abort() : db.set('config:mode', 'fast')
  const config = new Map()
  for await (const update of db.watchPrefix('config:', { signal: shutdown.signal })) {
    if (update.reset) config.clear() // the events are the whole state: at the start and after COMPACTED
    for (const event of update.events) {
      if (event.kind === 'set') config.set(event.key, event.value)
      else config.delete(event.key)
    }
    use(config)
  }
  assert.equal(config.get('config:mode'), 'fast')
}

async function queueing () {
  class BadAddressError extends Error {}
  const sendMail = async (mail) => mail === 'welcome:ann' && process.kill(process.pid)
  await db.lpush('mail', 'welcome:ann')
  // doc: queue-js
  const queue = db.queue('mail', { timeout: 20_000, stopTimeout: 25_000 })
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => queue.stop())
  await queue.work(async (item) => {
    try {
      await sendMail(item.value, { signal: item.signal })
    } catch (error) {
      throw error instanceof BadAddressError ? new PermanentError(error.message) : error
    }
  }, { concurrency: 4 })
  // end
  const reminder = await queue.schedule('reminder:ann', { delay: 3_600_000 })
  await queue.unschedule(reminder)
  await queue.schedule('digest', { cron: '30 7 * * *', tz: 'Europe/Berlin', id: 'daily-digest' }) // at the start of every host
  assert.ok(await queue.unschedule('daily-digest'))
}

await main(connecting, locking, electing, registering, calling, watching, queueing)
