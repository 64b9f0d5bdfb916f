// This script runs before the first paint, which a module does not. So a dark page never starts with a white flash.
document.documentElement.dataset.theme =
  localStorage.getItem('flymq.theme') ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
