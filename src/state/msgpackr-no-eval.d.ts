/** The package ships this build without types. It has the same exports as the main one. */
declare module 'msgpackr/index-no-eval' {
  export { Packr } from 'msgpackr';
}
