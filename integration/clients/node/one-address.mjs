// Valkey GLIDE and ioredis behind a load balancer, whose address is the only one given.
import { GlideClient, Logger } from '@valkey/valkey-glide'
import { Redis } from 'ioredis'
import { assert, eventually, killLeader, main, nodes } from './rig.mjs'

Logger.init('off')

const libraries = {
  glide: () => GlideClient.createClient({
    addresses: nodes,
    databaseId: 1,
    requestTimeout: 15_000,
    advancedConfiguration: { connectionTimeout: 15_000 }
  }),
  ioredis: () => new Redis({ ...nodes[0], db: 1 }).on('error', () => {})
}
const clients = []

async function connects () {
  for (const connect of Object.values(libraries)) {
    const client = await connect()
    clients.push(client)
    assert.equal(await client.incr('clients'), clients.length)
  }
}

async function survivesTheLeader () {
  await killLeader()
  await Promise.all(clients.map(async (client, i) => {
    await eventually(`a write of client ${i}`, () => client.set(`after:${i}`, 'written').catch(() => false), 30)
  }))
  for (const connect of Object.values(libraries)) {
    const client = await connect()
    assert.equal(await client.get('clients'), String(clients.length))
    assert.equal(await client.dbsize(), clients.length + 1)
  }
}

await main(connects, survivesTheLeader)
