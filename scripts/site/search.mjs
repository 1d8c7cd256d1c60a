// The options of the site's search. VitePress sends these functions to the browser as text, so they use nothing outside themselves.
export const MINI_SEARCH = {
  // An error code such as `no_leader` stays one word.
  options: { tokenize: (text) => text.split(/[^\p{L}\p{N}_]+/u) },
  searchOptions: {
    boostDocument: (id) => {
      if (/guides\/|tutorial|reference\/errors/.test(id)) return 3;
      return /internals|repository|spec\//.test(id) ? 0.3 : 1;
    },
  },
};
