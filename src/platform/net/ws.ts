// The one module that loads the package `ws`. In the built library it contains that package as an ES module
// (scripts/bundle.mjs), because bundlers cannot turn the package's calls of `require` into imports.
export { WebSocket, WebSocketServer } from 'ws';
