/** WebSocket close codes by reason, for clients, brokers and members alike. */
export const CLOSE = {
  normal: 1000,
  draining: 1001,
  refused: 1008,
  tooLarge: 1009,
  internal: 1011,
  tryLater: 1013,
  protocol: 4002,
  replaced: 4003,
  allAnswered: 4004,
} as const;
