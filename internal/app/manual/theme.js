// Applies the theme that the user has chosen in the console.
document.documentElement.dataset.theme = localStorage.getItem('lockstep.theme') ?? '';
