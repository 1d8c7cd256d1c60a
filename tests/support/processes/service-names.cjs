// Preloaded into a process (NODE_OPTIONS=--require). Lets the names of Kubernetes lead to this machine.
const dns = require('node:dns');

const { lookup } = dns;
dns.lookup = (name, ...rest) => lookup(name.endsWith('.svc') ? '127.0.0.1' : name, ...rest);
