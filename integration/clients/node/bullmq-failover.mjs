// BullMQ and Socket.IO on the package coordd, whose node is killed. It runs in a directory where they are installed.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createAdapter } from '@socket.io/redis-adapter'
import { Queue, QueueEvents, Worker } from 'bullmq'
import { connect } from 'coordd'
import { Server } from 'socket.io'
import { io } from 'socket.io-client'
import { addrs, assert, eventually, freezeLeader, killLeader, main } from './rig.mjs'

// One server broadcasts to the client of another. The result waits for a later broadcast, and ends it all.
async function broadcast (db) {
  const [http, clients] = [createServer().listen(0, '127.0.0.1'), [1, 2, 3, 4].map(() => db.duplicate())]
  const sender = new Server(createServer(), { adapter: createAdapter(clients[0], clients[1]) })
  const receiver = new Server(http, { adapter: createAdapter(clients[2], clients[3]) })
  await once(http, 'listening')
  const socket = io(`ws://127.0.0.1:${http.address().port}`, { transports: ['websocket'] })
  let [sent, received] = [0, 0]
  socket.on('tick', (n) => { received = n })
  const ticker = setInterval(() => sender.emit('tick', ++sent), 20)
  await eventually('a broadcast', () => received > 0, 60)
  return async () => {
    const before = sent
    await eventually('a broadcast after the failover', () => received > before, 60)
    clearInterval(ticker)
    socket.close()
    await receiver.close()
    await Promise.all(clients.map((client) => client.quit()))
  }
}

async function eachJobRunsOnce () {
  const jobs = 200
  const db = await connect(addrs.at(-1))
  const endBroadcast = await broadcast(db)
  const handle = async (job) => {
    if (job.data.i === 20) {
      await freezeLeader()
      await db.ping() // broadcasts are lost until the clients leave the node
      await killLeader()
    }
    await db.incr('runs')
  }
  // doc: bullmq-coordd
  const options = { connection: db, prefix: '{bull}' } // the tag keeps its keys in one Raft group
  const queue = new Queue('jobs', options)
  const worker = new Worker('jobs', handle, { ...options, concurrency: 10 })
  // end
  const events = new QueueEvents('jobs', { ...options, lastEventId: '0' })
  const [completed, errors] = [[], []]
  events.on('completed', ({ jobId }) => completed.push(jobId))
  for (const part of [queue, worker, events]) part.on('error', (error) => errors.push(error))
  for (let i = 0; i < jobs; i += 4) {
    await Promise.all([queue.add('job', { i }), queue.addBulk([1, 2, 3].map((delay) => ({ name: 'job', data: {}, opts: { delay } })))])
  }
  await eventually('all jobs', () => completed.length >= jobs, 60)
  assert.deepEqual([new Set(completed).size, await queue.getCompletedCount(), Number(await db.get('runs'))], [jobs, jobs, jobs])
  await eventually('the worker to be listed', async () => (await queue.getWorkersCount()) === 1)
  await endBroadcast()
  await Promise.all([worker, events, queue].map((part) => part.close()))
  await db.quit()
  assert.deepEqual(errors, [])
  await eventually('no connections', () => !process.getActiveResourcesInfo().includes('TCPSocketWrap'))
}

await main(eachJobRunsOnce)
