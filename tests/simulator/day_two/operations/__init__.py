"""What each row of the table does. An operation begins something, and does not wait for its end."""
