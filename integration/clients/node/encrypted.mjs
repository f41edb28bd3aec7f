// ioredis in its three modes over TLS. The nodes ask for a certificate, which the
// variables TLS_CERT and TLS_KEY name; TLS_CA is whom to believe.
import fs from 'node:fs'
import Redis from 'ioredis'
import { assert, main, masterName, nodes } from './rig.mjs'

const { TLS_CA, TLS_CERT, TLS_KEY } = process.env
const ca = fs.readFileSync(TLS_CA)
const tls = { ca, cert: fs.readFileSync(TLS_CERT), key: fs.readFileSync(TLS_KEY) }

async function plain () {
  const redis = new Redis({ ...nodes[0], tls })
  await redis.set('io:tls', 'hello')
  console.log(await redis.get('io:tls'))
  assert.equal(await redis.get('io:tls'), 'hello')
  redis.disconnect()
  for (const few of [{ ca }, { cert: tls.cert, key: tls.key }]) {
    const refused = new Redis({ ...nodes[0], tls: few, retryStrategy: null, lazyConnect: true })
    refused.on('error', () => {})
    await assert.rejects(async () => { await refused.connect(); await refused.ping() })
    refused.disconnect()
  }
}

async function sentinel () {
  const to = { sentinels: nodes, name: masterName, sentinelTLS: tls, enableTLSForSentinelMode: true, tls }
  const master = new Redis(to)
  const replica = new Redis({ ...to, role: 'slave' })
  for (let i = 0; i < 100; i++) {
    await master.set('io:tls:sentinel', i)
    assert.equal(await replica.get('io:tls:sentinel'), String(i))
  }
  assert.equal((await master.role())[0], 'master')
  assert.equal((await replica.role())[0], 'slave')
  master.disconnect()
  replica.disconnect()
}

async function cluster () {
  const redis = new Redis.Cluster(nodes.slice(0, 1), { redisOptions: { tls } })
  await Promise.all(Array.from({ length: 300 }, (_, i) => redis.set(`io:tls:${i}`, i)))
  const got = await Promise.all(Array.from({ length: 300 }, (_, i) => redis.get(`io:tls:${i}`)))
  got.forEach((value, i) => assert.equal(value, String(i)))
  assert.deepEqual(redis.nodes('all').map((n) => n.options.port).sort(), nodes.map((n) => n.port).sort())
  redis.disconnect()
}

await main(plain, sentinel, cluster)
