/** Copies bytes into Node's pool. Memory of their own would cost more than all else that a frame or a write does. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(bytes);
  return new Uint8Array(buffer, byteOffset, length);
}
