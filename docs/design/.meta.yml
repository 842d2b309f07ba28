# A search shows the page of a task before the design note on the same subject.
search:
  boost: 0.2
