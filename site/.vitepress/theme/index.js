/** The default theme of VitePress, in the colors of the live page. */

import { useData } from "vitepress";
import DefaultTheme from "vitepress/theme";
import { h } from "vue";
import "./theme.css";

/** The command to install, from the front matter of the home page. */
const Install = {
  setup() {
    const { command, note } = useData().frontmatter.value.install;
    return () => h("div", { class: "install" }, [h("code", command), h("p", note)]);
  },
};

export default {
  extends: DefaultTheme,
  Layout: () => h(DefaultTheme.Layout, null, { "home-hero-info-after": () => h(Install) }),
};
