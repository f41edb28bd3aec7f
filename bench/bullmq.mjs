// The BullMQ load of bench: node bullmq.mjs HOST PORT CONCURRENCY [QUEUE]
//
// For each number on standard input, it adds and processes that many jobs. It then prints a line
// of JSON with the total time and each job's time from add to completion, in nanoseconds.
import { createRequire } from 'node:module'
import readline from 'node:readline'

const { Queue, Worker } = createRequire(new URL('../integration/clients/node/', import.meta.url))('bullmq')

const [host, port, concurrency] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])]
const connection = { host, port, maxRetriesPerRequest: null }
const name = process.argv[5] ?? 'bench'
const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } })
const worker = new Worker(name, async () => 'sent', { connection, concurrency })

function fail (error) {
  console.error(error.message)
  process.exit(1)
}

const now = () => Math.round(performance.now() * 1e6)

async function run (jobs) {
  const began = now()
  const took = []
  const completed = new Promise((resolve) => worker.on('completed', (job) => {
    if (took.push(now() - job.data.added) === jobs) resolve()
  }))
  let added = 0
  const produce = async () => {
    while (added++ < jobs) await queue.add('mail', { to: 'a@example.com', added: now() })
  }
  await Promise.all([completed, ...Array.from({ length: concurrency }, produce)])
  worker.removeAllListeners('completed')
  return { elapsed: now() - began, took }
}

queue.on('error', fail)
worker.on('error', fail)
worker.on('failed', (job, error) => fail(error))
for await (const line of readline.createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await run(Number(line)).catch(fail)))
}
process.exit(0)
