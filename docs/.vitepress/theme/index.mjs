import { useData, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h, onMounted, ref, watch } from 'vue';
import './style.css';

let diagrams = 0;
let loading;

/** Loads Mermaid's own bundle on first use. Bundling it with the site would add minutes to the build. */
function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = { src: withBase('/mermaid.min.js'), onload: () => resolve(window.mermaid), onerror: reject };
    document.head.append(Object.assign(document.createElement('script'), script));
  });
  return loading;
}

/** A diagram shrinks to this fraction of its size before it scrolls. */
const MIN_SCALE = 0.65;

/** Mermaid options with the site's colors. They are literals, because Mermaid derives other colors from them. */
function diagramOptions(darkMode) {
  const colors = darkMode
    ? { background: '#1b1b1f', primaryColor: '#1a3230', primaryTextColor: '#dfdfd6', lineColor: '#a8a8b0' }
    : { background: '#ffffff', primaryColor: '#e7f3f2', primaryTextColor: '#3c3c43', lineColor: '#67676c' };
  const muted = darkMode ? '#26262b' : '#f6f6f7';
  const border = darkMode ? '#3c3f44' : '#c2c2c4';
  return {
    startOnLoad: false,
    theme: 'base',
    themeVariables: {
      ...colors,
      darkMode,
      useGradient: false,
      primaryBorderColor: '#0f8a7c',
      actorLineColor: border,
      edgeLabelBackground: colors.background,
      clusterBkg: muted,
      clusterBorder: border,
      titleColor: colors.primaryTextColor,
      noteBkgColor: muted,
      noteBorderColor: border,
      noteTextColor: colors.primaryTextColor,
    },
    sequence: { width: 110, height: 44, diagramMarginX: 8, mirrorActors: false },
  };
}

/** Renders a Mermaid code block. */
const Diagram = {
  props: ['source'],
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');
    async function render() {
      const mermaid = await loadMermaid();
      mermaid.initialize(diagramOptions(isDark.value));
      ({ svg: svg.value } = await mermaid.render(`diagram-${diagrams++}`, decodeURIComponent(props.source)));
    }
    onMounted(() => watch([isDark, () => props.source], render, { immediate: true }));
    return () => {
      const width = /viewBox="\S+ \S+ (\S+)/.exec(svg.value)?.[1] ?? 0;
      const style = { '--min-width': `${width * MIN_SCALE}px` };
      return h('div', { class: 'diagram', tabindex: 0, style, innerHTML: svg.value });
    };
  },
};

/** Adds `hero.command` of the home page below its tagline. */
const Layout = {
  setup() {
    const { frontmatter } = useData();
    const command = () => h('pre', { class: 'hero-command' }, frontmatter.value.hero.command);
    return () => h(DefaultTheme.Layout, null, { 'home-hero-info-after': command });
  },
};

export default {
  extends: DefaultTheme,
  Layout,
  enhanceApp: ({ app }) => app.component('Diagram', Diagram),
};
