/** Cancels the second click of a double click, which would act again, or on a button that has changed meanwhile. */
export function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2) return;
  event.preventDefault();
  event.stopPropagation();
}
