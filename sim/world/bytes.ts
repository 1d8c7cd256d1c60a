/**
 * Copies bytes into Node's buffer pool. Allocating separate memory would cost more than everything else that
 * a frame or a write does.
 */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(bytes);
  return new Uint8Array(buffer, byteOffset, length);
}
