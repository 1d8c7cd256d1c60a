// The codes with which Node and `fetch` report a connection that has failed.

/** The connection never opened, so the request was not sent. */
export const NOT_CONNECTED = [
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'UND_ERR_CONNECT_TIMEOUT',
];
/** The connection broke, so the request may have taken effect. */
export const DISCONNECTED = ['ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'UND_ERR_SOCKET'];
