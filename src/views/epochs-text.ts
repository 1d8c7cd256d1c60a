/** What an operator is told while `hasNarrowEpochs` holds. */
export const NARROW_EPOCHS =
  'epochs stay small until you agree to epochs of 15 digits, which also rise if the nodes go back in time: ' +
  'give epochs 64 bits in your own stores, and run `evenkeel cluster epochs widen`';
