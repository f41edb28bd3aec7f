// A Node worker of "make bench-workers": node worker.mjs bullmq|coordd HOST:PORT PAYLOAD
//
// For each line "jobs concurrency" on standard input, it fills a queue and drains it. It then prints the
// seconds from the first job to the last.
import { createRequire } from 'node:module'
import readline from 'node:readline'

const [library, address, payload] = process.argv.slice(2)
const requireFrom = (directory) => createRequire(new URL(`../../${directory}/`, import.meta.url))

function fail (error) {
  console.error(error)
  process.exit(1)
}

// Each library gives a function that fills the queue, and one that starts a worker and returns how to stop it.
const libraries = {
  bullmq () {
    const { Queue, Worker } = requireFrom('integration/clients/node')('bullmq')
    const [host, port] = address.split(':')
    const connection = { host, port: Number(port), maxRetriesPerRequest: null }
    const queue = new Queue('node', { connection, defaultJobOptions: { removeOnComplete: true } })
    return {
      fill: (jobs) => queue.addBulk(Array(jobs).fill({ name: 'mail', data: JSON.parse(payload) })),
      start (handle, concurrency) {
        const worker = new Worker('node', handle, { connection, concurrency }).on('error', fail)
        return () => worker.close()
      }
    }
  },
  async coordd () {
    const db = await requireFrom('client/node')('./dist/index.js').connect(address, { onError: fail })
    return {
      fill: (jobs) => db.queue('node').push(...Array(jobs).fill(payload)),
      start (handle, concurrency) {
        const queue = db.queue('node')
        const working = queue.work(handle, { concurrency })
        return () => {
          queue.stop()
          return working
        }
      }
    }
  }
}

const BATCH = 1000
const { fill, start } = await libraries[library]()

async function drain (jobs, concurrency) {
  for (let left = jobs; left > 0; left -= BATCH) await fill(Math.min(left, BATCH))
  let started = 0
  let first, stop
  const last = await new Promise((resolve) => {
    stop = start(async () => {
      first ??= performance.now()
      if (++started === jobs) resolve(performance.now())
    }, concurrency)
  })
  await stop()
  return (last - first) / 1000
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  console.log(await drain(...line.split(' ').map(Number)).catch(fail))
}
process.exit(0)
