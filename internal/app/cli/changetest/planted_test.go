package changetest

const plantVariable = "LOCKSTEP_PLANT"
