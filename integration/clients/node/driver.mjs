// The Node driver of TestClientsSurviveFaults. integration/clients/drivers_test.go says what it does.
//
// Usage: node driver.mjs NAME ADDRESS TTL STEP
import { once } from 'node:events'
import readline from 'node:readline'
import { connect } from '../../../client/node/dist/index.js'

const [name, address, ttl, step] = process.argv.slice(2)
const db = await connect(address)
const lock = await db.fencedLock(`${name}:lock`, { ttl: Number(ttl) })
await db.pool('pool').register(name, { ttl: Number(ttl) })
const view = await db.pool('pool').view()
const queue = db.queue(`${name}:jobs`)
const updates = db.watchKey(`${name}:incr`)
await updates.next()
const watched = []

async function watch () {
  for await (const { events } of updates) watched.push(...events.map((event) => event.value))
}

async function twice (pipeline, key) {
  const results = await pipeline.incrby(key, step).incrby(key, step).exec()
  return results.map(([error, sum]) => error ?? sum)
}

async function write () {
  const [, ...sums] = await Promise.all([
    queue.push(step),
    db.incrby(`${name}:incr`, step),
    twice(db.pipeline(), `${name}:pipeline`),
    twice(db.multi(), `${name}:transaction`),
    lock.fence('INCRBY', `${name}:fence`, step)
  ])
  return sums.flat().join(' ')
}

function wait () {
  const blocking = db.duplicate()
  const waiters = {
    lock: db.fencedLock(`${name}:gate`),
    election: db.election(`${name}:election`).campaign(),
    list: blocking.blpop(`${name}:list`, 0),
    subscriber: db.subscribe('news').then(() => once(db, 'message'))
  }
  for (const [waiter, woken] of Object.entries(waiters)) woken.then(() => db.sadd(`${name}:woken`, waiter))
  return 'waiting'
}

async function answer () {
  for await (const request of readline.createInterface({ input: process.stdin })) {
    if (request === 'write') console.log(await write())
    else if (request === 'wait') console.log(wait())
    else console.log(lock.lost ? 'lost' : 'held', [...view.members.keys()].sort().join(), watched.join())
  }
  process.exit(0)
}

await Promise.all([watch(), queue.work(() => db.incr(`${name}:handled`)), answer()])
