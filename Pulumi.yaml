name: dynamic-scaling-lab
description: "Docker and dynamic scaling: one HAProxy, N web nodes, one number to change"
runtime:
  name: nodejs
  options:
    # The program is TypeScript. This loader starts faster than Pulumi's, and the providers use it too.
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
  # The lab: nodes and balancer
  nodeCount: 2
  nodeMemory: 512
  nodeCapacity: 0
  stickySessions: true
  serverTimeout: 600000
  haproxyLines: ""
  accessLog: false
  centralLogs: false

  # The lab: names, addresses and ports
  namePrefix: ""
  subnet: 192.168.42.0/24
  publishAddress: 127.0.0.1
  httpPort: 80
  nodePorts: 4000
  adminAddress: 127.0.0.1
  adminPort: 9999
  statsPort: 1936
  statsPassword: ""

  # Rolling updates
  updateOrder: ""
  rollingSteps: 0
  readyTimeout: 60
  compareSeconds: 20
  drainTimeout: 60
  stopAfter: 0

  # Your application; see docs/your-app.md
  app: ""
  appService: ""
  appProject: ""
  appPort: 3000
  keepPorts: false
  replacedProxy: ""
  healthPath: ""
  healthHost: ""
  healthProtocol: http
  healthInterval: 0
  healthTimeout: 0

  # A public site
  domain: ""
  httpsPort: 443
  httpsRedirect: false
  hstsDays: 0
  tlsCertificate: ""
  acmeServer: https://acme-v02.api.letsencrypt.org/directory
  acmeRoot: ""
  sharePorts: false
  trustedProxies: ""
  sitePassword: ""
  alertUrl: ""

  # Several machines; see docs/swarm.md
  orchestrator: docker
  registry: ""
  registryUser: ""
  registryPassword: ""
  placement: ""
  publishMode: host
