name: dynamic-scaling-lab
description: "Docker and dynamic scaling: one HAProxy, N web nodes, one number to change"
runtime:
  name: nodejs
  options:
    typescript: false
    nodeargs: --require ./typescript.cjs
main: index.ts
backend:
  # Without the option, Pulumi writes a second file for each state, which a kill can leave broken.
  url: file://./.pulumi-state?metadata=skip
plugins:
  providers:
    - { name: lab, path: ./plugins/lab }
    # Starts the official provider. If it cannot be downloaded, the fallback in plugins/docker runs instead.
    - { name: docker, path: ./plugins/docker-auto }
# The defaults, for `npx pulumi config`. docs/reference.md describes the keys.
config:
  nodeCount: 2
  app: ""
  appService: ""
  appProject: ""
  replacedProxy: ""
  keepPorts: false
  appPort: 3000
  healthPath: ""
  healthHost: ""
  healthProtocol: http
  healthInterval: 0
  healthTimeout: 0
  nodeMemory: 512
  subnet: 192.168.42.0/24
  namePrefix: ""
  publishAddress: 127.0.0.1
  adminAddress: 127.0.0.1
  statsPassword: ""
  alertUrl: ""
  sitePassword: ""
  httpPort: 80
  httpsPort: 443
  domain: ""
  sharePorts: false
  acmeServer: https://acme-v02.api.letsencrypt.org/directory
  acmeRoot: ""
  hstsDays: 0
  trustedProxies: ""
  haproxyLines: ""
  tlsCertificate: ""
  httpsRedirect: false
  statsPort: 1936
  adminPort: 9999
  nodePorts: 4000
  serverTimeout: 600000
  compareSeconds: 20
  drainTimeout: 60
  stopAfter: 0
  stickySessions: true
  rollingSteps: 0
  updateOrder: ""
  readyTimeout: 60
  nodeCapacity: 0
  centralLogs: false
  orchestrator: docker
  registry: ""
  registryUser: ""
  registryPassword: ""
  placement: ""
  publishMode: host
