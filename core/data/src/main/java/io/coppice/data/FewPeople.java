package io.coppice.data;

/** Counts different people, but only until they are five. */
final class FewPeople {

  private final long[] persons = new long[RareValueSuppression.MIN_PEOPLE];
  private int count;

  void add(long person) {
    boolean isNew = areFew();
    for (int i = 0; i < count; i++) {
      isNew &= persons[i] != person;
    }
    if (isNew) {
      persons[count++] = person;
    }
  }

  boolean areFew() {
    return count < persons.length;
  }

  void clear() {
    count = 0;
  }
}
