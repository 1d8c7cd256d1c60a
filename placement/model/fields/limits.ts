/**
 * The largest generation, incarnation, count of failed moves or time (ms) in the state. A command that would
 * exceed it is refused. Far above it, numbers lose their last digit, and a snapshot could not be read again.
 */
export const MAX_COUNTER = 2 ** 52;
