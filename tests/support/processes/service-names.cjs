// Preloaded into a process (NODE_OPTIONS=--require). Lets the names of Kubernetes lead to this machine, and `.invalid` nowhere.
const dns = require('node:dns');

const { lookup } = dns;
dns.lookup = (name, ...rest) => {
  if (!name.endsWith('.invalid')) return lookup(name.endsWith('.svc') ? '127.0.0.1' : name, ...rest);
  process.nextTick(rest.at(-1), Object.assign(new Error(`${name} is unknown`), { code: 'ENOTFOUND' }));
};
