// The content security policy makes the browser refuse every string that would be parsed as HTML or loaded as a
// script. These are the two exceptions: ECharts empties elements with innerHTML, and is loaded when it is needed.
window.trustedTypes?.createPolicy('default', {
  createHTML: (text) => (text === '' ? text : null),
  createScriptURL: (url) => (url === 'console/packages/echarts.js' ? url : null),
});
