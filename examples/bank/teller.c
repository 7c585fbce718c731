// Moves money back and forth between two accounts, again and again. The guide's "Debug a failure" finds its bugs.
#include <postgresql/libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

// Adds an amount to an account, and returns the new balance.
static int book(PGconn *db, const char *name, int amount) {
    char sql[200];
    snprintf(sql, sizeof sql, "UPDATE accounts SET balance = balance + %d WHERE name = '%s' RETURNING balance", amount, name);
    PGresult *result = PQexec(db, sql);
    char *value = PQgetvalue(result, 0, 0);
    int balance = atoi(value);
    PQclear(result);
    return balance;
}

static void transfer(const char *from, const char *to, int amount) {
    PGconn *db = PQconnectdb("host=db user=postgres");
    if (PQstatus(db) == CONNECTION_OK) {
        book(db, from, -amount);
        printf("took %d from %s\n", amount, from);
        book(db, to, amount);
        printf("gave %d to %s\n", amount, to);
    }
    PQfinish(db);
}

int main(void) {
    setlinebuf(stdout);
    for (int round = 0;; round++) {
        transfer(round % 2 ? "bob" : "ann", round % 2 ? "ann" : "bob", 30);
        usleep(200000);
    }
}
