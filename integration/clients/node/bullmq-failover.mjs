// BullMQ on the package coordd, whose node is killed.
import { Queue, QueueEvents, Worker } from 'bullmq'
import { connect } from '../../../client/node/dist/index.js'
import { addrs, assert, eventually, killLeader, main } from './rig.mjs'

async function eachJobRunsOnce () {
  const jobs = 200
  const db = await connect(addrs.at(-1))
  const handle = async (job) => {
    if (job.data.i === 20) await killLeader()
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
  await Promise.all([worker, events, queue].map((part) => part.close()))
  await db.quit()
  assert.deepEqual(errors, [])
  await eventually('no connections', () => !process.getActiveResourcesInfo().includes('TCPSocketWrap'))
}

await main(eachJobRunsOnce)
