// Opens what earlier releases have stored. It also has the frozen rules by which they applied their entries.
// Each folder is named after the commit of its release: `3a7cf9e` is 0.0.0, and `143a11c6` is 0.2.0.
export { upgradeNodeDirectory } from './3a7cf9e/node-directory.ts';
