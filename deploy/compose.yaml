# Three nodes. See docs/operations/DEPLOYMENT.md.
name: coordd

x-node: &node
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  stop_grace_period: 30s
  environment:
    COORDD_PEER_ADDR: 0.0.0.0:16379
    COORDD_BOOTSTRAP_EXPECT: "3"
    COORDD_JOIN: node1:16379,node2:16379,node3:16379
    COORDD_SELF_REPAIR: "yes"
    COORDD_CLUSTER_SECRET: ${COORDD_CLUSTER_SECRET:?set it to at least 16 random characters}
    COORDD_REQUIREPASS: ${COORDD_PASSWORD:?set it to the password for clients}
    # For "docker compose exec node1 coordd status".
    COORDD_PASSWORD: ${COORDD_PASSWORD}

services:
  node1:
    <<: *node
    command: ["serve", "--advertise=node1:6379", "--peer-advertise=node1:16379"]
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:8001:9379"]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    command: ["serve", "--advertise=node2:6379", "--peer-advertise=node2:16379"]
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:8002:9379"]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    command: ["serve", "--advertise=node3:6379", "--peer-advertise=node3:16379"]
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:8003:9379"]
    volumes: ["node3:/data"]

volumes:
  node1:
  node2:
  node3:
